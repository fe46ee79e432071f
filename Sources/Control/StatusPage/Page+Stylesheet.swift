extension Page {
    /// The exact content of the `<style>` element, whose hash a Content-Security-Policy allows.
    /// Each severity class sets `--tone`. Severities also differ in shape, not only in color.
    package static let stylesheet: HTML = """
        :root {
          color-scheme: light dark;
          --page: #f4f5f7; --card: #fff; --text: #1b2028; --quiet: #5b6573; --rule: #dfe3e8;
          --red: #c4202f; --amber: #935f00; --blue: #1f62c9; --green: #17753c;
        }
        @media (prefers-color-scheme: dark) {
          :root {
            --page: #101318; --card: #191e26; --text: #dfe4eb; --quiet: #97a1af; --rule: #2c333e;
            --red: #ff7b7b; --amber: #e8b248; --blue: #79b0ff; --green: #5bc983;
          }
        }
        .critical { --tone: var(--red); --shape: 0; }
        .warning { --tone: var(--amber); --shape: 0; --clip: polygon(50% 0, 100% 100%, 0 100%); }
        .changing { --tone: var(--blue); }
        .healthy { --tone: var(--green); }
        .stopped { --tone: var(--quiet); }
        * { box-sizing: border-box; margin: 0; padding: 0; }
        body {
          background: var(--page); color: var(--text);
          font: 14px/1.45 system-ui, sans-serif; font-variant-numeric: tabular-nums;
        }
        a { color: var(--blue); }
        code { font: 12px ui-monospace, monospace; }
        small { font-size: 12px; font-weight: 400; }
        small, dt, footer, .quiet { color: var(--quiet); }
        b, th { font-weight: 600; }
        header {
          display: flex; flex-wrap: wrap; gap: 4px 20px; padding: 10px 20px;
          background: var(--card); border-bottom: 1px solid var(--rule);
        }
        .freshness { margin-left: auto; color: var(--quiet); }
        .freshness a { margin-left: 12px; }
        .columns {
          display: grid; grid-template-columns: 220px minmax(0, 1fr); gap: 20px;
          max-width: 1600px; margin: 0 auto; padding: 16px 20px;
        }
        nav:empty, #problems:empty, small:empty { display: none; }
        nav:empty + main { grid-column: 1 / -1; }
        nav a {
          display: grid; grid-template-columns: 1fr auto; gap: 0 8px; padding: 8px 10px;
          border: 1px solid transparent; border-radius: 8px; color: inherit; text-decoration: none;
        }
        nav a:hover, nav a[aria-current=page] {
          background: var(--card); border-color: var(--rule);
        }
        nav small { padding-left: 18px; color: var(--tone); }
        .dot::before {
          content: ""; display: inline-block; width: 10px; height: 10px; margin-right: 8px;
          background: var(--tone); border-radius: var(--shape, 50%); clip-path: var(--clip, none);
        }
        main, #problems { display: flex; flex-direction: column; gap: 12px; }
        #problems { gap: 6px; }
        h1 { font-size: 22px; font-weight: 600; line-height: 1.2; }
        h2 { margin-bottom: 6px; color: var(--quiet); font-size: 13px; font-weight: 600; }
        h1, dd, nav b, .notice, .text, li span { overflow-wrap: anywhere; }
        .badge, .notice { background: color-mix(in srgb, var(--tone) 11%, var(--card)); }
        .badge {
          padding: 2px 9px; border-radius: 12px; color: var(--tone);
          font-size: 13px; font-weight: 600;
        }
        h1 .badge {
          margin-left: 6px; vertical-align: 3px; background: var(--tone); color: var(--card);
        }
        .notice {
          display: flex; flex-wrap: wrap; align-items: baseline; gap: 2px 12px;
          padding: 9px 14px; border-left: 4px solid var(--tone); border-radius: 6px;
        }
        body > .notice { display: block; border-radius: 0; padding-left: 16px; }
        .notice b { color: var(--tone); font-size: 15px; }
        .notice span { flex: 1 1 320px; }
        .notice small code { margin-right: 6px; }
        section {
          padding: 12px 16px; overflow-x: auto;
          background: var(--card); border: 1px solid var(--rule); border-radius: 8px;
        }
        dl div { display: grid; grid-template-columns: 88px minmax(0, 1fr); padding: 1px 0; }
        dd small, td small, #window small { display: block; }
        #facts { display: flex; flex-wrap: wrap; gap: 0 24px; margin-top: -6px; }
        #facts div { display: flex; gap: 6px; }
        table { width: 100%; border-collapse: collapse; }
        th, td {
          padding: 5px 20px 5px 0; text-align: left; vertical-align: top; white-space: nowrap;
        }
        td:last-child { padding-right: 0; }
        thead th { padding-top: 0; color: var(--quiet); font-size: 12px; font-weight: 400; }
        tbody tr, li + li { border-top: 1px solid var(--rule); }
        .text { min-width: 140px; max-width: 320px; white-space: normal; }
        .text b { color: var(--tone); }
        .number { text-align: right; }
        .cards { display: grid; grid-template-columns: 1fr 1fr 1.25fr; gap: 12px; }
        .cards section { display: flex; flex-direction: column; }
        .figure { margin: -4px 0 8px; font-size: 20px; font-weight: 600; }
        .plot {
          flex: 1; display: grid; grid-template: minmax(80px, 1fr) auto / auto 1fr; gap: 4px 8px;
          color: var(--quiet); font-size: 11px;
        }
        .axis, .times, #window { display: flex; justify-content: space-between; }
        .axis { flex-direction: column; text-align: right; line-height: 1; }
        .times { grid-column: 2; }
        svg {
          width: 100%; height: 0; min-height: 100%; overflow: visible;
          border-bottom: 1px solid var(--rule);
        }
        .area { fill: var(--blue); opacity: .12; }
        .line {
          fill: none; stroke: var(--blue); stroke-width: 2; vector-effect: non-scaling-stroke;
          stroke-linecap: round; stroke-linejoin: round;
        }
        #window {
          gap: 12px; margin-bottom: 8px; padding-top: 4px; border-top: 4px solid var(--blue);
        }
        #window.points { border-top-style: dotted; }
        #window span + span { text-align: right; }
        li { display: grid; grid-template-columns: 72px 88px 200px 1fr; padding: 4px 0; }
        li.quiet { display: block; }
        li time { color: var(--quiet); }
        li b { font-weight: 400; }
        li.warning b { color: var(--tone); font-weight: 600; }
        li.stopped .dot::before { opacity: .35; }
        footer { font-size: 12px; }
        @media (max-width: 1000px) {
          .columns, .cards { grid-template-columns: minmax(0, 1fr); }
          li { grid-template-columns: 72px 88px 1fr; }
          li span:last-child { grid-column: 1 / -1; }
        }
        @media (max-width: 500px) {
          .columns { padding: 12px 8px; }
          th, td { padding-right: 10px; }
          .text { min-width: 110px; }
          li { grid-template-columns: 72px 1fr; }
          li time { display: none; }
        }
        """
}
