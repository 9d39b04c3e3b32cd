// Opens the menu on a narrow screen, links each heading to itself, and draws the diagrams.

const menu = document.getElementById("site-menu");
menu?.addEventListener("click", () => {
  const isOpen = menu.getAttribute("aria-expanded") === "true";
  menu.setAttribute("aria-expanded", String(!isOpen));
});

// The list of books can be longer than the window.
const books = document.getElementById("site-books");
const current = books?.querySelector("[aria-current]");
if (books && current instanceof HTMLElement) {
  books.scrollTop = current.offsetTop - books.clientHeight / 2;
}

for (const heading of document.querySelectorAll("article :is(h2, h3, h4)")) {
  const link = document.createElement("a");
  link.className = "anchor";
  link.href = `#${heading.id}`;
  link.ariaLabel = "Link to this section";
  heading.append(link);
}

if (document.querySelector(".mermaid")) {
  mermaid.initialize({ startOnLoad: false, theme: "neutral" });
  await mermaid.run();

  // A diagram that shrank to a phone's width would be unreadable, so it scrolls instead.
  for (const diagram of document.querySelectorAll(".mermaid > svg")) {
    if (!(diagram instanceof SVGSVGElement)) continue;
    diagram.style.minWidth = `${diagram.viewBox.baseVal.width * 0.65}px`;
  }
  // The diagrams have moved the text below them.
  document.querySelector(":target")?.scrollIntoView();
}

export {};
