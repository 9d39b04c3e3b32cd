const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z";

/** Outlines on a grid of 24 by 24. */
const PATHS = {
  alert: "M12 4 2.5 20h19zM12 10v4.5M12 17.3v.2",
  calendar: "M4 6h16v14H4zM4 11h16M8 3v5M16 3v5",
  check: "m5 12.5 4.5 4.5L19 7.5",
  close: "M6 6l12 12M18 6 6 18",
  copy: "M9 9h11v11H9zM15 5V4H4v11h1",
  download: "M12 4v11m-4.5-4.5L12 15l4.5-4.5M5 20h14",
  edit: "M4 20h4L19.5 8.5l-4-4L4 16zm9.5-13.5 4 4",
  exit: "M10 4H5v16h5m5-12 4 4-4 4m4-4H9",
  file: "M6 3h8l5 5v13H6zm8 0v5h5",
  filter: "M4 5h16l-6 8v6l-4-2v-4z",
  folder: "M3 5h6l2 3h10v11H3z",
  info: CIRCLE + "M12 11v5M12 7.8v.2",
  key: "M8 12a4 4 0 1 0 0 8 4 4 0 0 0 0-8zm3 1 9-9m-3.5 3.5 3 3",
  layers: "m12 3 9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
  list: "M9 6h11M9 12h11M9 18h11M4 6h1M4 12h1M4 18h1",
  lock: "M5 11h14v9H5zm3 0V8a4 4 0 0 1 8 0v3",
  ok: CIRCLE + "M8 12.3l2.8 2.7L16 9.5",
  pause: "M9 5v14M15 5v14",
  play: "M8 5v14l11-7z",
  plus: "M12 5v14M5 12h14",
  pulse: "M3 12h4l3-7 4 14 3-7h4",
  search: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zm5 12 4 4",
  shield: "M12 3 5 6v6c0 4 3 7.5 7 9 4-1.5 7-5 7-9V6zm-3 9 2.2 2.2L15 10",
  sliders: "M4 7h9m4 0h3M4 17h3m4 0h9M13 4.5v5h4v-5zM7 14.5v5h4v-5z",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  unlock: "M5 11h14v9H5zm3 0V8a4 4 0 0 1 7.7-1.5",
  user: "M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8zM5 20c1-3 3.5-4.5 7-4.5s6 1.5 7 4.5",
};

export type IconName = keyof typeof PATHS;

/** A decorative icon in the color of the surrounding text. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
