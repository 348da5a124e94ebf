export interface PlanNode {
  kind: string;
  expr: string;
  isPushedDown: boolean;
  notPushedReason?: string;
  output?: { series: number; samples: number; ms: number };
  /** Without its operands. */
  ownMs?: number;
  children: PlanNode[];
}

/** Parses the operator tree of `explain=true`: two spaces indent a level and separate the fields. */
export function parsePlan(text: string): PlanNode[] {
  const roots: PlanNode[] = [];
  const levels = [roots];
  for (const line of text.split('\n')) {
    if (line === '') break;
    const depth = line.search(/\S/) / 2;
    const [operator = '', ...fields] = line.trim().split(/ {2,}/);
    const [kind = '', ...words] = operator.split(' ');
    const notes = fields.join('\n');
    const output = /^series=(\d+) samples=(\d+) ms=([\d.]+) \(([\d.]+)\)/m.exec(notes);
    const node: PlanNode = {
      kind,
      expr: words.join(' '),
      isPushedDown: fields.includes('[pushed down]'),
      notPushedReason: /^\[not pushed down: (.*)\]$/m.exec(notes)?.[1],
      output: output
        ? { series: Number(output[1]), samples: Number(output[2]), ms: Number(output[3]) }
        : undefined,
      ownMs: output ? Number(output[4]) : undefined,
      children: [],
    };
    levels[depth]?.push(node);
    levels[depth + 1] = node.children;
  }
  return roots;
}
