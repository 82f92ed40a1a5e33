; Local steps as a function of a state and of the delivered facts, with the obligations that make the order of
; deliveries irrelevant (src/logic/joining.rs). Read sets.smt2 first.

(declare-sort State 0)
(declare-sort Messages 0)
(declare-fun step (State Facts) State)
(declare-fun sends (State Facts) Messages)
(declare-fun both (Messages Messages) Messages)
(declare-fun invariant (State) Bool)

; Messages are compared as sets.
(assert (forall ((x Messages)) (= (both x x) x)))
(assert (forall ((x Messages) (y Messages)) (= (both x y) (both y x))))
(assert (forall ((x Messages) (y Messages) (z Messages)) (= (both x (both y z)) (both (both x y) z))))

; 1. A step preserves the invariant.
(assert (forall ((s State) (m Facts)) (=> (invariant s) (invariant (step s m)))))
; 2. An idle step changes nothing, and sends nothing new.
(assert (forall ((s State) (m Facts)) (=> (invariant s) (= (step (step s m) nothing) (step s m)))))
(assert (forall ((s State) (m Facts)) (=> (invariant s) (= (both (sends s m) (sends (step s m) nothing)) (sends s m)))))
; 3. A fact has the same effect whether it arrives with others or after them.
(assert (forall ((s State) (m Facts) (a Fact))
  (=> (invariant s) (= (step s (with m a)) (step (step s m) (with nothing a))))))
(assert (forall ((s State) (m Facts) (a Fact))
  (=> (invariant s) (= (sends s (with m a)) (both (sends s m) (sends (step s m) (with nothing a)))))))
