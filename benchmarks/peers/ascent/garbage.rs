//! Counts the objects that object 0 does not reach, with the rules of `garbage.ded`.
//!
//! The argument is a file with the number of objects, followed by the source and the target of each
//! pointer.

ascent::ascent! {
    struct Collector;
    relation allocated(u32);
    relation refers(u32, u32);
    relation object(u32);
    relation pointer(u32, u32);
    relation root(u32);
    relation live(u32);
    relation garbage(u32);

    object(x) <-- allocated(x);
    pointer(x, y) <-- refers(x, y);
    live(x) <-- root(x);
    live(y) <-- live(x), pointer(x, y);
    garbage(x) <-- object(x), !live(x);
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let text = std::fs::read_to_string(std::env::args().nth(1).ok_or("name a file")?)?;
    let numbers: Vec<u32> = text.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
    let (&objects, pointers) = numbers.split_first().ok_or("the file is empty")?;

    let mut collector = Collector {
        allocated: (0..objects).map(|object| (object,)).collect(),
        refers: pointers.as_chunks().0.iter().map(|&[from, to]| (from, to)).collect(),
        root: vec![(0,)],
        ..Collector::default()
    };
    collector.run();
    println!("{}", collector.garbage.len());
    Ok(())
}
