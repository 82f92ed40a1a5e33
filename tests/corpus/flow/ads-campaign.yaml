# Ad reporting (Blazes, §VI): replicated report servers answer queries over clicks, behind caches that share answers.
# CAMPAIGN asks for the poor ads of a campaign; nothing says when a campaign is over: Diverge.
components:
  Report:
    rep: true
    paths:
      - { from: click, to: response, label: CW }
      - { from: request, to: response, label: OR, gate: [campaign, id] }
  Cache:
    rep: true
    paths:
      - { from: request, to: request, label: CR }
      - { from: response, to: response, label: CW }
      - { from: request, to: response, label: CR }
streams:
  click: { to: Report.click }
  query: { to: Cache.request }
  request: { from: Cache.request, to: Report.request }
  answer: { from: Report.response, to: Cache.response }
  gossip: { from: Cache.response, to: Cache.response }
  response: { from: Cache.response }
