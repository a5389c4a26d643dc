// The columns of a relation.
export interface Attribute {
  name: string;
  type: string;
  /** The type below any domains, with its schema: `pg_catalog.bool`. */
  baseType: string;
  /** The same type as a result names it: `boolean`. */
  baseName: string;
  /** No value of the type is long. */
  hasFixedSize: boolean;
  /** The values of an enum. */
  labels: string[] | null;
  /** A composite type or a domain of an enum. Their polymorphic operators need operands of the base type. */
  needsCast: boolean;
  /** The operator that compares values. That of an extension's type is not in pg_catalog. */
  equals: string;
  notNull: boolean;
  default: string | null;
  isKey: boolean;
  /** The server computes it, and no statement may set it. */
  isGenerated: boolean;
  mayInsert: boolean;
  mayUpdate: boolean;
  comment: string | null;
}

export const ATTRIBUTES = `
  select a.attname as name, format_type(a.atttypid, a.atttypmod) as type, a.attnotnull or t.typnotnull as "notNull",
         format('%s.%I', b.typnamespace::regnamespace, b.typname) as "baseType",
         format_type(b.oid, null) as "baseName", b.typlen > 0 as "hasFixedSize",
         b.typtype = 'c' or b.typtype = 'e' and t.typtype = 'd' as "needsCast",
         (select json_agg(enumlabel order by enumsortorder) from pg_enum where enumtypid = b.oid) as labels,
         format('operator(%s.=)', case when b.typtype = 'b' and b.typcategory <> 'A'
                                       then b.typnamespace::regnamespace::text else 'pg_catalog' end) as equals,
         case when a.attidentity <> '' then 'identity'
              else coalesce(pg_get_expr(d.adbin, d.adrelid), t.typdefault) end as default,
         coalesce(a.attnum = any (k.conkey), false) as "isKey",
         a.attgenerated <> '' or a.attidentity = 'a' as "isGenerated", col_description(a.attrelid, a.attnum) as comment,
         has_column_privilege(a.attrelid, a.attnum, 'insert') as "mayInsert",
         has_column_privilege(a.attrelid, a.attnum, 'update') as "mayUpdate"
  from pg_attribute a
  join pg_type t on t.oid = a.atttypid
  join pg_type b on b.oid = pg_basetype(a.atttypid)
  left join pg_attrdef d on d.adrelid = a.attrelid and d.adnum = a.attnum
  left join pg_constraint k on k.conrelid = a.attrelid and k.contype = 'p'
  where a.attrelid = $1 and a.attnum > 0 and not a.attisdropped
  order by a.attnum`;
