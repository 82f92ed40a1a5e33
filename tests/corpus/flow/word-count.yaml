# Word count (Blazes, §VI): tweets are split into words, which are counted for each word and batch and then stored.
# Nothing says when a batch is complete: Run.
components:
  Splitter:
    paths:
      - { from: tweets, to: words, label: CR, keeps: [batch] }
  Count:
    paths:
      - { from: words, to: counts, label: OW, gate: [word, batch] }
  Commit:
    paths:
      - { from: counts, to: db, label: CW }
streams:
  tweets: { to: Splitter.tweets }
  words: { from: Splitter.words, to: Count.words }
  counts: { from: Count.counts, to: Commit.counts }
  db: { from: Commit.db }
