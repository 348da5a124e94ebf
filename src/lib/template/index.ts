export { alertmanagerFunctions, stringList } from './alertmanager_functions.ts';
export { escapeQuery } from './builtins.ts';
export {
  CompiledTemplate,
  type CompileOptions,
  compileTemplate,
  type ExecuteOptions,
  type TemplateFunctions,
  TemplateLibrary,
  validateTemplate,
} from './compile.ts';
export { TemplateExecuteError, TemplateLimitError, TemplateParseError } from './errors.ts';
export { defaultTemplateLimits, type TemplateLimits } from './evaluate.ts';
export {
  type PrometheusTemplateDeps,
  prometheusFunctions,
  prometheusFunctionsForCheck,
  sampleValue,
  type TemplateSample,
} from './prometheus_functions.ts';
export { TemplateTime, zeroTimeMs } from './time.ts';
export {
  listArg,
  type MethodTable,
  stringArg,
  type TemplateFunction,
  TemplateList,
  TemplateMap,
  TemplateStruct,
  type TemplateValue,
  templateFunction,
} from './value.ts';
