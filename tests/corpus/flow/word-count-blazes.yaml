# Word count in the shape that the Blazes paper prints (§VI): components at the top, interfaces joined by their names.
Splitter:
  annotation: { from: tweets, to: words, label: CR }
Count:
  annotation: { from: words, to: counts, label: OW, subscript: [word, batch] }
Commit:
  annotation: { from: counts, to: db, label: CW }
