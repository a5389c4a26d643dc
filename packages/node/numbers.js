// The numbers of an answer in JSON, which has all their digits, as JavaScript's values, which have about 16.
'use strict';

const MANY_DIGITS = /[\d.]{16}|\de[+-]?\d{3}/i;
const EXACT_TYPES = new Map([
  ['bigint', BigInt],
  ['bigint[]', BigInt],
  ['numeric', String],
  ['numeric[]', String],
  // These are a Number exactly, even where JavaScript prints other digits for it than the server.
  ['double precision', Number],
  ['double precision[]', Number],
]);

function significantDigits(text) {
  const digits = text.split(/e/i)[0].replace(/\D/g, '');
  const first = digits.search(/[1-9]/);
  let end = digits.length;
  while (end > 0 && digits[end - 1] === '0') end--;
  return first < 0 ? '' : digits.slice(first, end);
}

function losesDigits(text) {
  return MANY_DIGITS.test(text) && significantDigits(text) !== significantDigits(String(Number(text)));
}

// Gives the rows of the answer, in which each number whose text is chosen is the result of convert(text, its column).
function convertRows(json, isChosen, convert) {
  const keepText = (_, value, { source }) => (typeof value === 'number' && isChosen(source) ? JSON.rawJSON(source) : value);
  const { columns, rows } = JSON.parse(json, keepText);
  const visit = (value, column) => {
    if (JSON.isRawJSON(value)) return convert(value.rawJSON, column);
    if (Array.isArray(value)) return value.map((item) => visit(item, column));
    if (value === null || typeof value !== 'object') return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, visit(item, column)]));
  };
  return rows?.map((row) => row.map((value, i) => visit(value, columns[i])));
}

function exactRows(json) {
  const exact = (text, { type }) => (EXACT_TYPES.get(type) ?? (losesDigits(text) ? String : Number))(text);
  return convertRows(json, () => true, exact);
}

// Only a number that a Number would change gets another type.
function unchangedRows(json, rows) {
  if (!MANY_DIGITS.test(json)) return rows;
  const keep = (text, { type }) => {
    const exact = EXACT_TYPES.get(type) ?? String;
    const isChanged = losesDigits(text) || (exact === BigInt && BigInt(Number(text)) !== BigInt(text));
    return (isChanged ? exact : Number)(text);
  };
  return convertRows(json, (text) => MANY_DIGITS.test(text), keep);
}

module.exports = { exactRows, unchangedRows };
