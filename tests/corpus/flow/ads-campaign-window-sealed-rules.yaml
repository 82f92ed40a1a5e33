# Ad reporting (Blazes, §VI), derived from the rules of ads-campaign-window-sealed.ded. CAMPAIGN, clicks sealed by window, which does not help: Diverge.
program: ads-campaign-window-sealed.ded
components:
  Report: { rules: [clicks, popular, heard, complete, answer] }
  Cache: { rules: [request, response, gossip] }
streams:
  click: { seal: [window] }
