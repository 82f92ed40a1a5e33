---- MODULE Transfers ----
\* Our twin of ../../search/transfers.ded. Each shard pays 1, 2, ... to the next one, which confirms them.
EXTENDS Integers
CONSTANTS Shards, Payments
VARIABLES paid, balance, confirmed, settled, network

Shard == 1 .. Shards
Message(type, payer, amount) == [type |-> type, payer |-> payer, amount |-> amount]

Init == /\ paid = [s \in Shard |-> 0]
        /\ balance = [s \in Shard |-> 100]
        /\ confirmed = [s \in Shard |-> 0]
        /\ settled = {}
        /\ network = {}

Pay(s) == /\ paid[s] < Payments
          /\ paid' = [paid EXCEPT ![s] = @ + 1]
          /\ balance' = [balance EXCEPT ![s] = @ - paid'[s]]
          /\ network' = network \cup {Message("credit", s, paid'[s])}
          /\ UNCHANGED <<confirmed, settled>>

Credit(m) == /\ m.type = "credit"
             /\ balance' = [balance EXCEPT ![(m.payer % Shards) + 1] = @ + m.amount]
             /\ network' = (network \ {m}) \cup {[m EXCEPT !.type = "confirm"]}
             /\ UNCHANGED <<paid, confirmed, settled>>

Confirm(m) == /\ m.type = "confirm"
              /\ confirmed' = [confirmed EXCEPT ![m.payer] = @ + 1]
              /\ network' = (network \ {m}) \cup
                     IF confirmed'[m.payer] = Payments THEN {Message("report", m.payer, 0)} ELSE {}
              /\ UNCHANGED <<paid, balance, settled>>

Report(m) == /\ m.type = "report"
             /\ settled' = settled \cup {m.payer}
             /\ network' = network \ {m}
             /\ UNCHANGED <<paid, balance, confirmed>>

Next == (\E s \in Shard : Pay(s)) \/ \E m \in network : Credit(m) \/ Confirm(m) \/ Report(m)

\* Every fair behavior becomes quiescent, so an invariant can state the outcome, and TLC needs no liveness check.
Quiescent == network = {} /\ \A s \in Shard : paid[s] = Payments
Outcome == Quiescent => settled = Shard /\ \A s \in Shard : balance[s] = 100
====
