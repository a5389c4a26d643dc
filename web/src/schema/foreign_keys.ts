// Foreign keys as they were declared, without the copies that partitions have.
export interface ForeignKey {
  oid: string;
  name: string;
  /** The OIDs of the referencing and the referenced table. */
  from: string;
  to: string;
  fromColumns: string[];
  toColumns: string[];
}

const names = (table: string, numbers: string) => `
  (select json_agg(attname order by array_position(${numbers}, attnum)) from pg_attribute
   where attrelid = ${table} and attnum = any (${numbers}))`;

export const foreignKeysQuery = (where = 'true'): string => `
  select oid, conname as name, conrelid as from, confrelid as to,
         ${names('conrelid', 'conkey')} as "fromColumns", ${names('confrelid', 'confkey')} as "toColumns"
  from pg_constraint where contype = 'f' and conparentid = 0 and (${where}) order by conname, oid`;
