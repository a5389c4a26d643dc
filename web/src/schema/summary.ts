// The figures of a relation. Those of a partitioned table are the sums over its partitions.
export interface Summary {
  owner: string;
  comment: string | null;
  size: number;
  rows: number | null;
  definition: string | null;
  partitionKey: string | null;
  rowSecurity: string;
}

/** An item for FROM, whose `relid` is a table or index, and each of its partitions. */
export const withPartitions = (oid: string): string =>
  `(select ${oid} union select relid::oid from pg_partition_tree(${oid})) tree (relid)`;

/** An aggregate over pg_class `c` and pg_stat_user_tables `s`. NULL if nothing has counted the rows yet. */
export const ROW_ESTIMATE = `
  sum(s.n_live_tup) filter (where c.relkind <> 'p' and (s.n_live_tup + s.n_tup_del > 0 or c.reltuples >= 0))`;

export const SUMMARY = `
  select pg_get_userbyid(relowner) as owner, obj_description(oid, 'pg_class') as comment, total.*,
         case when relkind in ('v', 'm') then pg_get_viewdef(oid) end as definition, pg_get_partkeydef(oid) as "partitionKey",
         case when not relrowsecurity then 'off' when relforcerowsecurity then 'on, also for the owner' else 'on' end as "rowSecurity"
  from pg_class, (select sum(pg_total_relation_size(c.oid)) as size, ${ROW_ESTIMATE} as rows
                  from ${withPartitions('$1::oid')} join pg_class c on c.oid = tree.relid
                  left join pg_stat_user_tables s on s.relid = c.oid) total
  where oid = $1`;
