; Later patterns override earlier ones.

((identifier) @variable
  (#match? @variable "^[A-Z_]"))
((identifier) @constant
  (#match? @constant "^[a-z]"))
((identifier) @variable.builtin
  (#eq? @variable.builtin "self"))

(comment) @comment
(string) @string
(integer) @number
(unknown) @variable.parameter
(time) @keyword

(include "include" @keyword)
(table "table" @keyword)
(message "message" @keyword)
(lattice "lattice" @keyword)
(seal "seal" @keyword)
(fact "maybe" @keyword)
(may "may" @keyword)
(must "must" @keyword)
(converge ["converge" "among"] @keyword)
(fifo ["fifo" "by"] @keyword)
(timer ["timer" "awaits" "while"] @keyword)
(connection ["exclusive" "connection"] @keyword)
(rule ["once" "delete" "maybe"] @keyword)
(property ["never" "finally" "reachable"] @keyword)
(clause ["join" "function" "monotone" "morphism"] @keyword)
(declaration
  [
    "nodes" "output" "input" "event" "choice" "never" "finally" "durable" "serial" "causal" "drift" "assume" "key"
    "const" "keep" "timely" "history" "reachable" "shared" "once" "fixed" "ring"
  ] @keyword)
(negation ["notin" "not"] @keyword.operator)
(forall "forall" @keyword.operator)
(comprehension "for" @keyword.operator)
(exact "exact" @keyword.operator)
(member "in" @keyword.operator)

(type (identifier) @type)
(aggregate . (identifier) @function.builtin)
(atom name: (identifier) @function)
(column . (identifier) @property)
(role name: (identifier) @function)

[":-" "<-" "←" "=>" "==" "=" "!=" "<" "<=" ">" ">=" "+" "-" "*" "/" "%" "|" "&" ".." "!" "¬"] @operator
["," ";" "." ":"] @punctuation.delimiter
["(" ")" "{" "}" "[" "]"] @punctuation.bracket

(lemma ["lemma" "finally" "never"] @keyword)
(rank "rank" @keyword)
(aspect ["earlier" "kept" "latest" "flying" "sent" "ever" "once" "from" "at"] @keyword)
