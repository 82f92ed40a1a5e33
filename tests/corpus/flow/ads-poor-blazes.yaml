# Ad reporting with POOR in the file format of the Blazes paper (§VI), where interfaces with one name are one stream.
# We added `Rep: true` to the cache, which the paper's prose calls replicated. As printed, the label is only Inst.
Cache:
  annotation:
    - { from: request, to: response, label: CR }
    - { from: response, to: response, label: CW }
    - { from: request, to: request, label: CR }
  Rep: true
Report:
  annotation:
    - { from: click, to: response, label: CW }
    - { from: request, to: response, label: OR, subscript: [id] }
  Rep: true
