; What is true in every run of a Dedalus program, on any network (docs/semantics.md). The prover reads this file.
;
; Each assertion is a schema. It is instantiated for one run and one relation, and src/engines/prover/axioms/schemas.rs says for which.
; The patterns and weights say which instances to try first, and have no effect on the meaning (README.md).
;
; Every node takes the steps 1, 2, 3, and so on. A finite run is the beginning of such a run, in which the remaining steps
; receive nothing. So a lost message is one that never arrives, and a node that stops is one whose next step comes later.

(define-fun ask ((fact Bool)) Bool fact)
(define-fun derive ((fact Bool)) Bool fact)
(declare-fun asked (Bool) Bool)
(declare-fun absent (Bool) Bool)
(declare-fun mentioned (Bool) Bool)

; ---- Nodes, steps and time

(declare-sort Node 0)
(declare-fun node (Node) Bool)          ; The network has this node.
(declare-fun step (Node Int) Bool)      ; The node takes a step with this number.
(declare-fun clock (Node Int) Int)      ; The position of a step in the run. If there is no such step, its number.
(declare-fun cut (Node Int) Int)        ; The latest step of a node at a position of the run, or 0.
(declare-fun moment (Int) Bool)         ; True of every position.

(assert (! (forall ((n Node) (t Int)) (! (=> (step n t) (derive (node n)))
  :pattern ((step n t)))) :named steps-have-nodes))

(assert (! (forall ((n Node) (t Int)) (! (=> (step n t) (>= t 1))
  :pattern ((step n t)))) :named steps-start-at-one))

(assert (! (forall ((n Node) (t Int)) (! (=> (and (node n) (>= t 1)) (step n t))
  :pattern ((absent (step n t))))) :named steps-go-on))

(assert (! (forall ((n Node)) (! (=> (node n) (derive (step n 1)))
  :pattern ((node n)) :weight 12)) :named first-steps))

(assert (! (forall ((n Node) (t Int) (u Int)) (! (=> (< t u) (< (clock n t) (clock n u)))
  :pattern ((clock n t) (clock n u)))) :named clocks-grow))

(assert (! (forall ((n Node) (t Int) (m Node) (u Int)) (! (=> (and (step n t) (step m u) (= (clock n t) (clock m u))) (= n m))
  :pattern ((clock n t) (clock m u)))) :named steps-take-turns))

(assert (! (forall ((n Node) (c Int))
  (! (=> (and (node n) (>= (cut n c) 1)) (and (step n (cut n c)) (<= (clock n (cut n c)) c)))
  :pattern ((cut n c)))) :named cuts-are-past))

(assert (! (forall ((n Node) (t Int) (c Int)) (! (=> (and (node n) (>= t 1) (<= (clock n t) c)) (<= t (cut n c)))
  :pattern ((cut n c) (clock n t)))) :named cuts-are-latest))

(assert (! (forall ((c Int)) (! (=> true (moment c))
  :pattern ((absent (moment c))))) :named moments-exist))

(assert (! (forall ((n Node) (t Int)) (! (=> (step n t) (moment (- (clock n t) 1)))
  :pattern ((step n t)) :weight 1)) :named steps-follow-moments))

; ---- The facts of a relation

(declare-sort Row 0)                    ; The location and the columns.
(define-sort Time () Int)               ; A step of that node. For observers and history, a position. Static relations have none.
(declare-fun r (Row Time) Bool)
(declare-fun at (Row) Node)
(declare-fun is-time (Row Time) Bool)   ; The location is a node, and has this step.
(declare-fun time (Row Time) Bool)      ; The same as one atom, for patterns.
(declare-fun caused (Row Time) Bool)    ; The body of a rule is true, or the fact arrives, or the program or an instance gives it.
(declare-fun ever (Row) Bool)
(declare-fun first (Row) Int)
(declare-fun since (Row Int) Int)
(declare-fun ends (Row Int Int) Bool)   ; The fact holds in the first of two steps, and not in the later one.

; Rules give the other direction: if a body is true, so is its head.
(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (and (is-time x t) (caused x t)))
  :pattern ((asked (r x t))))) :named facts-have-causes))

(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (derive (ever x)))
  :pattern ((r x t)))) :named facts-hold-at-some-time))

; In the first step, the cause is not that the fact was kept.
(assert (! (forall ((x Row))
  (! (=> (ever x) (and (r x (first x)) (not (r x (- (first x) 1))) (is-time x (first x)) (caused x (first x))))
  :pattern ((asked (ever x))))) :named facts-have-a-first-cause))

(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (<= (first x) t))
  :pattern ((r x t) (first x)))) :named first-is-first))

; A rule with `@next` needs the step before.
(assert (! (forall ((x Row) (t Time)) (! (=> (and (step (at x) t) (> t 1)) (derive (step (at x) (- t 1))))
  :pattern ((absent (r x t)) (step (at x) t)) :weight 3)) :named steps-have-predecessors))

; For a relation that only grows.
(assert (! (forall ((x Row) (t Time) (u Time)) (! (=> (and (r x t) (<= t u)) (derive (r x u)))
  :pattern ((r x t) (time x u)) :pattern ((r x t) (absent (r x u))))) :named facts-stay))

; For a relation that is kept.
(assert (! (forall ((x Row) (t Time))
  (! (=> true (and (=> (r x t) (and (ever x) (<= (first x) t))) (=> (and (ever x) (<= (first x) t)) (r x t))))
  :pattern ((mentioned (r x t))))) :named kept-facts-have-a-first-step))

(assert (! (forall ((x Row) (u Time)) (! (=> (and (ever x) (<= (first x) u)) (derive (r x u)))
  :pattern ((ever x) (time x u)) :pattern ((ever x) (absent (r x u))))) :named kept-facts-hold-from-then))

(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (and (is-time x t) (ask (ever x)) (<= (first x) t)))
  :pattern ((asked (r x t))))) :named kept-facts-began))

; For a relation that is carried from step to step, and can lose facts. `since` is the start of an unbroken stretch.
(assert (! (forall ((x Row) (t Time))
  (! (=> (r x t) (and (is-time x t) (<= (since x t) t) (r x (since x t)) (not (r x (- (since x t) 1)))
                      (is-time x (since x t)) (caused x (since x t))))
  :pattern ((asked (r x t))))) :named carried-facts-began))

(assert (! (forall ((x Row) (t Time) (u Time)) (! (=> (and (r x t) (<= (since x t) u) (<= u t)) (derive (r x u)))
  :pattern ((r x t) (since x t) (step (at x) u)) :pattern ((r x t) (since x t) (absent (r x u))))) :named stretches-are-unbroken))

(assert (! (forall ((x Row) (t Time) (u Time)) (! (=> (and (r x t) (< t u) (not (ask (ends x t u)))) (derive (r x u)))
  :pattern ((r x t) (step (at x) u)) :weight 2)) :named carried-facts-last))

(assert (! (forall ((x Row) (t Time) (u Time))
  (! (=> (ends x t u) (exists ((v Int)) (and (<= t v) (< v u) (step (at x) v) (r x v) (not (r x (+ v 1))))))
  :pattern ((asked (ends x t u))) :weight 2)) :named carried-facts-end))

(assert (! (forall ((x Row) (t Time) (u Time))
  (! (=> (and (r x t) (<= (since x t) u) (< u t)) (and (r x (+ u 1)) (caused x (+ u 1))))
  :pattern ((r x t) (since x t) (step (at x) u)) :weight 16)) :named stretches-have-causes))

; ---- Messages, timers and inputs

(declare-fun received (Row Int) Bool)
(declare-fun sends (Row Node Int) Bool)     ; The node sends the fact in this step.
(declare-fun is-sent (Row Node Int) Bool)   ; The body of an `@async` rule is true in this step of the node.
(declare-fun sender (Row Int) Node)
(declare-fun sent-at (Row Int) Int)
(declare-fun cancels (Row Int) Bool)        ; A `delete` rule matches the timer in this step.
(declare-fun is-serial (Node) Bool)
(declare-fun restarts (Node Int) Bool)      ; The node restarts after this step.
(declare-fun takes-input (Node Int) Bool)
(declare-fun only-relation (Node Int) Int)  ; The number of the relation and the row, if a step takes a single fact.
(declare-fun only-row (Node Int) Row)
(declare-fun number () Int)

(assert (! (forall ((x Row) (t Time)) (! (=> (received x t) (derive (r x t)))
  :pattern ((received x t)))) :named arrivals-hold))

(assert (! (forall ((x Row) (t Time))
  (! (=> (received x t) (and (is-sent x (sender x t) (sent-at x t)) (< (clock (sender x t) (sent-at x t)) (clock (at x) t))))
  :pattern ((asked (received x t))))) :named arrivals-were-sent))

; This is the only axiom that is false if messages are duplicated.
(assert (! (forall ((x Row) (t Time) (u Time))
  (! (=> (and (received x t) (received x u) (= (sender x t) (sender x u)) (= (sent-at x t) (sent-at x u))) (= t u))
  :pattern ((sender x t) (sender x u)))) :named copies-arrive-once))

(assert (! (forall ((x Row) (t Time)) (! (=> (received x t) (= (sender x t) (at x)))
  :pattern ((asked (received x t))))) :named timers-are-local))

(assert (! (forall ((x Row) (t Time) (u Time)) (! (=> (and (received x t) (cancels x u) (<= (sent-at x t) u)) (<= t u))
  :pattern ((sent-at x t) (cancels x u)))) :named timers-stayed-set))

(assert (! (forall ((x Row) (t Time))
  (! (=> (and (received x t) (is-serial (at x))) (and (= (only-relation (at x) t) number) (= (only-row (at x) t) x)))
  :pattern ((asked (received x t))))) :named serial-steps-take-one-message))

(assert (! (forall ((x Row) (t Time)) (! (=> (and (received x t) (is-serial (at x))) (not (restarts (at x) (- t 1))))
  :pattern ((asked (received x t))))) :named recovery-steps-take-nothing))

(assert (! (forall ((x Row) (t Time)) (! (=> (received x t) (not (takes-input (at x) t)))
  :pattern ((asked (received x t))))) :named messages-exclude-inputs))

; The body of a `may` rule is true in the idle step. `is-sent` has those of its literals that no input can change.
(assert (! (forall ((x Row) (t Time))
  (! (=> (received x t) (and (is-sent x (at x) t) (takes-input (at x) t)
                             (= (only-relation (at x) t) number) (= (only-row (at x) t) x)))
  :pattern ((asked (received x t))))) :named inputs-were-offered))

; For `may 1`.
(assert (! (forall ((x Row) (t Time) (y Row) (u Time)) (! (=> (and (r x t) (r y u)) (and (= x y) (= t u)))
  :pattern ((r x t) (r y u)))) :named one-input-in-all))

; For `assume once`.
(assert (! (forall ((x Row) (t Time) (u Time)) (! (=> (and (r x t) (r x u)) (= t u))
  :pattern ((r x t) (r x u)))) :named events-happen-once))

; ---- The snapshot at the position `now`. src/engines/prover/axioms/snapshots.rs explains why these axioms describe it.

(declare-fun now () Int)
(declare-fun next (Node Int) Int)           ; The first step of a node after a position.
(declare-fun during (Node Int) Int)         ; The step whose events a snapshot shows.
(declare-fun shown (Row Int) Bool)
(declare-fun is-monotonic () Bool)          ; No arrival can make a fact of the relation false within its step.
(declare-fun is-disturbed (Node Int) Bool)  ; The run is fair, and the step receives something that can change the relation.

(assert (! (forall ((n Node) (c Int)) (! (=> (node n) (and (= (next n c) (+ (cut n c) 1)) (step n (next n c))))
  :pattern ((next n c)) :pattern ((cut n c)))) :named cuts-have-successors))

(assert (! (forall ((n Node) (c Int))
  (! (=> (node n) (or (and (= (during n c) (cut n c)) (>= (cut n c) 1) (not (restarts n (cut n c))))
                      (and (= (during n c) (next n c)) (or (= (cut n c) 0) (restarts n (cut n c))))))
  :pattern ((during n c)) :pattern ((cut n c)))) :named events-have-a-step))

; Only for a counterexample to `never`.
(assert (! (forall ((x Row) (t Time)) (! (=> (received x t) (and (<= t (cut (at x) now)) (<= (clock (at x) t) now)))
  :pattern ((asked (received x t))))) :named later-steps-are-idle))

; The rest is for a relation of which a snapshot reads some facts in one step, and others in the next.
(assert (! (forall ((x Row) (c Int))
  (! (=> (shown x c)
         (or (exists ((t Int)) (and (ask (r x t)) (or (= t (during (at x) c)) (= t (next (at x) c)))))
             (and (not is-monotonic) (node (at x)) (is-disturbed (at x) (next (at x) c)))))
  :pattern ((asked (shown x c))))) :named shown-facts-hold))

(assert (! (forall ((x Row) (c Int))
  (! (=> (and (r x (next (at x) c)) (or is-monotonic (r x (during (at x) c))))
         (or (shown x c) (is-disturbed (at x) (next (at x) c))))
  :pattern ((absent (shown x c))) :pattern ((r x (next (at x) c))))) :named lasting-facts-are-shown))

; For a relation that only grows.
(assert (! (forall ((x Row) (c Int)) (! (=> (r x (during (at x) c)) (shown x c))
  :pattern ((absent (shown x c))) :pattern ((r x (during (at x) c))))) :named growing-facts-are-shown))

; ---- Fair runs without faults. These axioms are true if `late` is any large enough number.

(declare-fun late () Int)
(declare-fun last (Row) Int)            ; The last arrival, or one after `late` if there are infinitely many.

(assert (! (forall ((n Node)) (! (=> (node n) (derive (step n late)))
  :pattern ((node n)))) :named late-steps))

; An instance has finitely many events, and `may` rules have limits.
(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (< (+ t 1) late))
  :pattern ((r x t)))) :named events-end))

; For messages, and for timers that no rule cancels.
(assert (! (forall ((x Row) (n Node) (t Int))
  (! (=> (and (sends x n t) (node (at x)))
         (and (received x (last x)) (step (at x) (last x)) (or (< (clock n t) (clock (at x) (last x))) (> (last x) late))))
  :pattern ((sends x n t)) :weight 8)) :named messages-arrive))

; The rest is for relations that have finitely many different facts in each run.
(assert (! (forall ((x Row)) (! (=> (ever x) (< (+ (first x) 1) late))
  :pattern ((ever x) (first x)))) :named facts-begin-early))

(assert (! (forall ((x Row) (t Time)) (! (=> (r x t) (derive (r x late)))
  :pattern ((r x t)))) :named growing-relations-settle))

(assert (! (forall ((x Row) (n Node) (t Int)) (! (=> (and (sends x n t) (node (at x)) (>= (+ t 1) late)) (> (last x) late))
  :pattern ((sends x n t) (last x)))) :named late-messages-arrive-late))

(assert (! (forall ((x Row) (t Time))
  (! (=> (and (received x t) (>= (+ t 1) late)) (exists ((n Node) (u Int)) (and (> u late) (is-sent x n u))))
  :pattern ((asked (received x t))))) :named late-arrivals-are-sent-late))

; ---- Aggregates. Each step is finite, and so is each group.

(declare-sort Key 0)                    ; The location and the columns that identify a group.
(declare-sort Element 0)
(declare-sort Set 0)
(define-sort Result () Int)
(declare-fun member (Key Element Time) Bool)
(declare-fun result (Key Result Time) Bool)
(declare-fun is-as-good (Result Element) Bool)  ; `<=` for `min`, `>=` for `max`, and the order of any other lattice.
(declare-fun is-fact (Result) Bool)             ; The value is not the least one of the lattice.
(declare-fun as-element (Result) Element)
(declare-fun is-element (Key Result Time) Bool) ; The same as `member`.
(declare-fun group (Key Time) Set)
(declare-fun value (Key Time) Result)           ; The best element, or the size or the sum of the group, or the group itself.
(declare-fun in (Element Set) Bool)
(declare-fun size (Set) Int)

(assert (! (forall ((k Key) (e Element) (t Time)) (! (=> (member k e t) (result k (value k t) t))
  :pattern ((member k e t)) :weight 3)) :named groups-have-values))

; The same twice more. For a group that changes, a count or a sum for each step would give many sets to compare.
(assert (! (forall ((k Key) (e Element) (t Time)) (! (=> (member k e t) (result k (value k t) t))
  :pattern ((member k e t)) :weight 12)) :named groups-have-results))

(assert (! (forall ((k Key) (e Element)) (! (=> (member k e late) (result k (value k late) late))
  :pattern ((member k e late)) :weight 2)) :named late-groups-have-results))

(assert (! (forall ((k Key) (v Result) (t Time)) (! (=> (result k v t) (and (= v (value k t)) (ask (is-element k v t))))
  :pattern ((asked (result k v t))))) :named the-best-is-a-member))

(assert (! (forall ((k Key) (v Result) (e Element) (t Time)) (! (=> (and (result k v t) (member k e t)) (is-as-good v e))
  :pattern ((result k v t) (member k e t)))) :named the-best-is-a-bound))
(assert (! (forall ((k Key) (v Result) (t Time)) (! (=> (result k v t) (and (= v (value k t)) (is-fact v) (is-as-good v (as-element v))))
  :pattern ((asked (result k v t))))) :named joins-are-facts))
(assert (! (forall ((v Result) (w Result)) (! (=> (and (is-as-good v (as-element w)) (is-as-good w (as-element v))) (= v w))
  :pattern ((is-as-good v (as-element w)) (is-as-good w (as-element v))))) :named joins-are-ordered))
(assert (! (forall ((k Key) (v Result) (w Result) (t Time))
  (! (=> (result k v t) (or (is-as-good w (as-element v)) (exists ((e Element)) (and (ask (member k e t)) (not (is-as-good w e))))))
  :pattern ((result k v t) (is-as-good w (as-element w))) :weight 8)) :named joins-are-least))

(assert (! (forall ((k Key) (v Result) (t Time)) (! (=> (result k v t) (and (= v (value k t)) (>= (size (group k t)) 1)))
  :pattern ((asked (result k v t))))) :named results-come-from-groups))

(assert (! (forall ((k Key) (v Result) (t Time)) (! (=> (result k v t) (exists ((e Element)) (ask (member k e t))))
  :pattern ((asked (result k v t))) :weight 4)) :named groups-are-not-empty))

(assert (! (forall ((k Key) (e Element) (t Time)) (! (=> (member k e t) (derive (in e (group k t))))
  :pattern ((member k e t) (group k t)))) :named members-are-in-groups))

(assert (! (forall ((k Key) (e Element) (t Time)) (! (=> (in e (group k t)) (ask (member k e t)))
  :pattern ((asked (in e (group k t)))))) :named groups-have-only-members))

; ---- Finite sets

(declare-fun sum (Set) Int)
(declare-fun is-fixed (Set) Bool)       ; These three are true of every set. They tell patterns which groups are static,
(declare-fun is-varying (Set) Bool)     ; and which sets the goal has reached.
(declare-fun matters (Set) Bool)
(declare-fun in-one-order (Set Set) Bool)

(assert (! (forall ((k Key) (t Time)) (! (=> true (derive (is-fixed (group k t))))
  :pattern ((group k t)))) :named static-groups-are-fixed))

(assert (! (forall ((k Key) (t Time)) (! (=> true (derive (is-varying (group k t))))
  :pattern ((group k t)))) :named other-groups-vary))

(assert (! (forall ((k Key) (v Result) (t Time)) (! (=> (result k v t) (derive (matters (group k t))))
  :pattern ((asked (result k v t)) (group k t)))) :named causes-matter))

(assert (! (forall ((a Set)) (! (=> true (derive (matters a)))
  :pattern ((size a)) :weight 16)) :named all-sets-matter))

(assert (! (forall ((a Set)) (! (=> true (>= (size a) 0))
  :pattern ((size a)))) :named sizes-are-natural))

(assert (! (forall ((a Set) (e Element)) (! (=> (in e a) (>= (size a) 1))
  :pattern ((in e a) (size a)))) :named elements-count))

(assert (! (forall ((a Set) (d Element) (e Element)) (! (=> (and (in d a) (in e a) (not (= d e))) (>= (size a) 2))
  :pattern ((in d a) (in e a) (size a)) :weight 12)) :named two-elements-count))

(assert (! (forall ((a Set)) (! (=> (>= (size a) 1) (exists ((e Element)) (ask (in e a))))
  :pattern ((matters a)) :weight 20)) :named sizes-have-an-element))

(assert (! (forall ((a Set))
  (! (=> (>= (size a) 2) (exists ((d Element) (e Element)) (and (ask (in d a)) (ask (in e a)) (not (= d e)))))
  :pattern ((matters a)) :weight 24)) :named sizes-have-two-elements))

; Two subsets of u that are together larger than u intersect. This law gives every kind of quorum.
(assert (! (forall ((a Set) (b Set) (u Set))
  (! (=> (> (+ (size a) (size b)) (size u))
         (exists ((e Element)) (or (and (ask (in e a)) (ask (in e b))) (and (or (ask (in e a)) (ask (in e b))) (not (in e u))))))
  :pattern ((is-varying a) (is-varying b) (is-fixed u) (matters a) (matters b) (size u) (in-one-order a b)) :weight 1)) :named quorums-intersect))
; If they exceed u by more than the size of f, they even intersect outside of f. This gives Byzantine quorums.
(assert (! (forall ((a Set) (b Set) (u Set) (f Set))
  (! (=> (> (+ (size a) (size b)) (+ (size u) (size f)))
         (exists ((e Element)) (or (and (ask (in e a)) (ask (in e b)) (not (in e f)))
                                   (and (or (ask (in e a)) (ask (in e b))) (not (in e u))))))
  :pattern ((is-varying a) (is-varying b) (is-fixed u) (is-fixed f) (matters a) (matters b) (in-one-order a b)) :weight 2))
  :named three-sets-leave-out-faults))
; Three subsets of u that are together more than twice as large as u intersect. This gives fast quorums.
(assert (! (forall ((a Set) (b Set) (c Set) (u Set))
  (! (=> (> (+ (size a) (+ (size b) (size c))) (+ (size u) (size u)))
         (exists ((e Element)) (or (and (ask (in e a)) (ask (in e b)) (ask (in e c)))
                                   (and (or (ask (in e a)) (ask (in e b)) (ask (in e c))) (not (in e u))))))
  :pattern ((is-varying a) (is-varying b) (is-varying c) (is-fixed u) (matters a) (matters b) (matters c) (in-one-order a b))
  :weight 3)) :named three-sets-intersect))

(assert (! (forall ((a Set) (b Set))
  (! (=> (> (size a) (size b)) (exists ((e Element)) (and (ask (in e a)) (not (in e b)))))
  :pattern ((matters a) (size b)) :weight 4)) :named subsets-are-not-larger))

; A step that adds one element raises a count by at most one.
(assert (! (forall ((a Set) (b Set))
  (! (=> (> (size a) (+ (size b) 1))
         (exists ((d Element) (e Element)) (and (ask (in d a)) (ask (in e a)) (not (in d b)) (not (in e b)) (not (= d e)))))
  :pattern ((matters a) (size b)) :weight 16)) :named subsets-are-nearly-as-large))

(assert (! (forall ((a Set) (b Set) (d Element))
  (! (=> (and (>= (size a) (size b)) (in d b) (not (= a b)))
         (or (ask (in d a)) (exists ((e Element)) (and (ask (in e a)) (not (in e b))))))
  :pattern ((matters a) (matters b) (in d b)) :weight 4)) :named proper-subsets-are-smaller))

; The sizes of disjoint sets add up. These two are only for programs that add or subtract counts.
(assert (! (forall ((a Set) (b Set) (u Set))
  (! (=> (> (size u) (+ (size a) (size b))) (exists ((e Element)) (and (ask (in e u)) (not (in e a)) (not (in e b)))))
  :pattern ((matters u) (size a) (size b) (in-one-order a b)) :weight 32)) :named unions-are-not-larger))
(assert (! (forall ((a Set) (b Set) (u Set))
  (! (=> (< (size u) (+ (size a) (size b)))
         (exists ((d Element)) (or (and (ask (in d a)) (ask (in d b))) (and (or (ask (in d a)) (ask (in d b))) (not (in d u))))))
  :pattern ((matters a) (matters b) (size u) (in-one-order a b)) :weight 32)) :named unions-are-not-smaller))

(assert (! (forall ((a Set) (b Set))
  (! (=> (not (= (sum a) (sum b)))
         (exists ((e Element)) (or (and (ask (in e a)) (not (in e b))) (and (ask (in e b)) (not (in e a))))))
  :pattern ((matters a) (sum a) (sum b)) :weight 4)) :named equal-sets-have-equal-sums))

; For a column of the type `set`. Other values may have the same elements, such as a map with these keys.
(declare-fun is-set (Set) Bool)
(assert (! (forall ((k Key) (t Time)) (! (=> true (derive (is-set (group k t)))) :pattern ((group k t)))) :named unions-are-sets))
(assert (! (forall ((a Set) (b Set))
  (! (=> (and (is-set a) (is-set b) (not (= a b)))
         (exists ((e Element)) (or (and (ask (in e a)) (not (in e b))) (and (ask (in e b)) (not (in e a))))))
  :pattern ((is-set a) (is-set b) (in-one-order a b)) :weight 12)) :named equal-sets-are-equal))

; ---- A ring. `between` says that the ring leads from a to b before c, and all three differ.

(declare-fun successor (Node Node) Bool)
(declare-fun between (Node Node Node) Bool)

(assert (! (forall ((a Node)) (! (=> (node a) (exists ((b Node)) (successor a b)))
  :pattern ((node a)) :weight 16)) :named rings-go-on))

(assert (! (forall ((a Node) (b Node)) (! (=> (successor a b) (derive (node b)))
  :pattern ((successor a b)))) :named rings-have-nodes))

(assert (! (forall ((a Node) (b Node) (c Node) (d Node))
  (! (=> (and (successor a b) (successor c d)) (and (=> (= a c) (= b d)) (=> (= b d) (= a c))))
  :pattern ((successor a b) (successor c d)))) :named rings-do-not-branch))

(assert (! (forall ((a Node) (b Node) (c Node))
  (! (=> (and (successor a b) (node c) (not (= c a)) (not (= c b))) (derive (between a b c)))
  :pattern ((successor a b) (node c)))) :named successors-come-first))

(assert (! (forall ((a Node) (b Node) (c Node))
  (! (=> (between a b c) (and (node a) (node b) (node c) (between b c a) (not (between a c b))))
  :pattern ((between a b c)))) :named rings-are-cyclic))

(assert (! (forall ((a Node) (b Node) (c Node) (d Node)) (! (=> (and (between a b c) (between a c d)) (derive (between a b d)))
  :pattern ((between a b c) (between a c d)))) :named rings-are-transitive))

(assert (! (forall ((a Node) (b Node) (c Node))
  (! (=> (and (node a) (node b) (node c) (not (= a b)) (not (= b c)) (not (= a c))) (or (between a b c) (between a c b)))
  :pattern ((node a) (node b) (node c)) :weight 2)) :named rings-are-total))
