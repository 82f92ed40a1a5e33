# Ad reporting (Blazes, §VI): replicated report servers answer queries over clicks, behind caches that share answers.
# THRESH asks for ads with more than a threshold of clicks, which stays so: Async.
components:
  Report:
    rep: true
    paths:
      - { from: click, to: response, label: CW }
      - { from: request, to: response, label: CR }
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
