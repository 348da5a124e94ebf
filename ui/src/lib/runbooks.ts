/** Whether the text names a page of the manual that the UI includes, as the `runbook` of a shipped alert does. */
export const isRunbook = (text: string) =>
  /^docs\/(troubleshoot|operate|setup|use)\/[\w-]+\.md(#[\w-]*)?$/.test(text);

export const runbookLink = (page: string) => `/runbook?${new URLSearchParams({ page })}`;
