// For the repository's Node scripts outside this folder; tools/lint.sh uses it.
import js from '@eslint/js';

const names = `AbortController Buffer TextDecoder TextEncoder URL URLSearchParams __dirname btoa clearInterval
  clearTimeout console fetch module performance process require setImmediate setInterval setTimeout`.split(/\s+/);

export default [
  js.configs.recommended,
  { languageOptions: { globals: Object.fromEntries(names.map((name) => [name, 'readonly'])) } },
];
