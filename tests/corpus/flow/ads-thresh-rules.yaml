# Ad reporting (Blazes, §VI), derived from the rules of ads-thresh.ded. THRESH: Async.
program: ads-thresh.ded
components:
  Report: { rules: [clicks, popular, answer] }
  Cache: { rules: [request, response, gossip] }
