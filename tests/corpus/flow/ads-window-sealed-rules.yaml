# Ad reporting (Blazes, §VI), derived from the rules of ads-window-sealed.ded. WINDOW, clicks sealed by window: Async.
program: ads-window-sealed.ded
components:
  Report: { rules: [clicks, popular, heard, complete, answer] }
  Cache: { rules: [request, response, gossip] }
streams:
  click: { seal: [window] }
