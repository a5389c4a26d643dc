// The options of `rustdb import` as fields. Their labels follow the options' names, which the server's hints use.
import { Check, Field, Input, type Options, Select } from '../ui/controls';

/** By the options' names. An empty value leaves the matter to the server. */
export type Choices = Record<string, string>;

const same = (...values: string[]): Options<string> => values.map((value) => [value, value]);
const WINDOWS = ['WIN1250', 'WIN1251', 'WIN1252', 'WIN1253', 'WIN1254', 'WIN1255', 'WIN1256', 'WIN1257', 'WIN874'];
const OTHERS = ['LATIN1', 'LATIN2', 'LATIN9', 'KOI8R', 'WIN866', 'SJIS', 'EUC_JP', 'GB18030', 'BIG5', 'UHC'];

const MENUS: [name: string, label: string, Options<string>][] = [
  ['format', 'Format', same('csv', 'tsv', 'json', 'geojson', 'xlsx', 'parquet')],
  ['encoding', 'Encoding', same('UTF8', 'UTF-16LE', 'UTF-16BE', ...WINDOWS, ...OTHERS)],
  ['separator', 'Separator', same('comma', 'semicolon', 'tab', 'pipe', 'space', 'spaces', 'none')],
  ['quote', 'Quote', same('"', "'", 'none')],
  ['escape', 'Escape', same('backslash', 'none')],
  ['header', 'Header', same('header', 'no-header')],
  ['decimal', 'Decimal', same('point', 'comma')],
  ['date-order', 'Date order', same('dmy', 'mdy', 'ymd')],
];
const TEXTS: [name: string, label: string, placeholder: string][] = [
  ['sheet', 'Sheet', 'of a workbook'],
  ['member', 'Member', 'of a ZIP archive'],
  ['unpack-limit', 'Unpack limit', 'in MB'],
  ['skip', 'Skip', 'lines on top'],
  ['units', 'Units', 'rows of units'],
  ['footer', 'Footer', 'rows at the end'],
  ['null', 'Null', 'n/a, NULL'],
  ['columns', 'Columns', 'other, names'],
  ['ignore', 'Ignore', 'some, columns'],
];
const SWITCHES: [name: string, label: string][] = [
  ['all-text', 'All text'],
  ['keep-names', 'Keep names'],
  ['keep-empty', 'Keep empty'],
  ['pad', 'Pad'],
  ['coerce', 'Coerce'],
];

/** The parameters of /import. */
export function parametersOf(choices: Choices): [string, string][] {
  return Object.entries(choices).flatMap(([name, value]): [string, string][] => {
    if (value === '') return [];
    if (name === 'header') return [[value, 'true']];
    if (name !== 'null' && name !== 'ignore') return [[name, value]];
    return value.split(',').flatMap((item): [string, string][] => (item.trim() ? [[name, item.trim()]] : []));
  });
}

export function OptionFields({ choices, onChange }: { choices: Choices; onChange: (choices: Choices) => void }) {
  const bound = (name: string) => ({
    value: choices[name] ?? '',
    onChange: (value: string) => onChange({ ...choices, [name]: value }),
  });
  return (
    <>
      <div class="fields">
        {MENUS.map(([name, label, options]) => (
          <Field key={name} label={label}>
            <Select label={label} options={[['', 'detect'], ...options]} {...bound(name)} />
          </Field>
        ))}
      </div>
      <div class="fields">
        {TEXTS.map(([name, label, placeholder]) => (
          <Field key={name} label={label}>
            <Input placeholder={placeholder} {...bound(name)} />
          </Field>
        ))}
      </div>
      <div class="fields">
        {SWITCHES.map(([name, label]) => (
          <Check
            key={name}
            label={label}
            value={choices[name] === 'true'}
            onChange={(isOn) => bound(name).onChange(isOn ? 'true' : '')}
          />
        ))}
      </div>
    </>
  );
}
