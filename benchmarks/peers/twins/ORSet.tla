---- MODULE ORSet ----
\* Our twin of or-set-with-clocks.ded: an observed-remove set with one element, which each replica adds and removes
\* in turn. The program queues early operations at the receiver, but here they stay in flight, which saves states.
EXTENDS Naturals
CONSTANTS Replica, Operations
VARIABLES clock, tags, removed, inbox

Init == /\ clock = [r \in Replica |-> [origin \in Replica |-> 0]]
        /\ tags = [r \in Replica |-> {}]
        /\ removed = {}
        /\ inbox = [r \in Replica |-> {}]

Apply(r, op) == /\ clock' = [clock EXCEPT ![r][op.origin] = @ + 1]
                /\ tags' = [tags EXCEPT ![r] = (@ \cup op.adds) \ op.removes]

Issue(r) == LET k == clock[r][r] + 1
                op == [origin |-> r, past |-> clock[r],
                       adds |-> IF k % 2 = 1 THEN {<<r, k>>} ELSE {},
                       removes |-> IF k % 2 = 1 THEN {} ELSE tags[r]]
            IN /\ k <= Operations
               /\ Apply(r, op)
               /\ removed' = removed \cup op.removes
               /\ inbox' = [s \in Replica |-> IF s = r THEN inbox[s] ELSE inbox[s] \cup {op}]

Deliver(r, op) == /\ \A s \in Replica : op.past[s] <= clock[r][s]
                  /\ Apply(r, op)
                  /\ inbox' = [inbox EXCEPT ![r] = @ \ {op}]
                  /\ UNCHANGED removed

Next == \E r \in Replica : Issue(r) \/ \E op \in inbox[r] : Deliver(r, op)

\* Every fair behavior becomes quiescent, so an invariant can state the outcome, and TLC may use symmetry.
Quiescent == \A r \in Replica : inbox[r] = {} /\ clock[r][r] = Operations
Added == Replica \X {k \in 1 .. Operations : k % 2 = 1}
Outcome == Quiescent => \A r \in Replica : tags[r] = Added \ removed
====
