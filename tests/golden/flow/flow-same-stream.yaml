program: flow-same-stream.ded
components:
  Send: { rules: [subscribe] }
  Right: { rules: [answer] }
  Resolve: { rules: [pick, joined] }
