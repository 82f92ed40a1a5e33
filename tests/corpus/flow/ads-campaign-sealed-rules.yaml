# Ad reporting (Blazes, §VI), derived from the rules of ads-campaign-sealed.ded. CAMPAIGN, clicks sealed by campaign: Async.
program: ads-campaign-sealed.ded
components:
  Report: { rules: [clicks, popular, heard, complete, answer] }
  Cache: { rules: [request, response, gossip] }
streams:
  click: { seal: [campaign] }
