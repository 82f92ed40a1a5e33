# Ad reporting (Blazes, §VI), derived from the rules of ads-poor.ded. POOR: Inst at the report, Diverge behind the cache.
program: ads-poor.ded
components:
  Report: { rules: [clicks, popular, answer] }
  Cache: { rules: [request, response, gossip] }
