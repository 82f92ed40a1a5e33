# Ad reporting (Blazes, §VI), derived from the rules of ads-campaign.ded. CAMPAIGN, not sealed: Diverge.
program: ads-campaign.ded
components:
  Report: { rules: [clicks, popular, answer] }
  Cache: { rules: [request, response, gossip] }
