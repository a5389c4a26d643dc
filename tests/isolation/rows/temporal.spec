# A row that references a period locks the rows that cover it, so a writer that would uncover it waits, and the other way round.
levels: read committed, repeatable read
only rustdb: the syntax is that of PostgreSQL 18, which gives the same answers
setup: CREATE TABLE price (sku int4range, during int4range, cents int, PRIMARY KEY (sku, during WITHOUT OVERLAPS));
    CREATE TABLE offer (sku int4range, during int4range, FOREIGN KEY (sku, PERIOD during) REFERENCES price);
    INSERT INTO price VALUES ('[1,2)', '[0,10)', 1), ('[1,2)', '[10,20)', 2), ('[1,2)', '[20,30)', 3)
check: SELECT during, cents FROM price UNION ALL SELECT during, NULL FROM offer ORDER BY 2, 1

session a
setup: BEGIN; SELECT count(*) FROM price
step a_offer: INSERT INTO offer VALUES ('[1,2)', '[5,15)')
step a_price: INSERT INTO price VALUES ('[1,2)', '[30,40)', 4)
step a_commit: COMMIT
step a_rollback: ROLLBACK

session b
setup: BEGIN; SELECT count(*) FROM price
step b_delete: DELETE FROM price WHERE cents = 2
step b_shrink: UPDATE price SET during = '[10,12)' WHERE cents = 2
step b_trim: UPDATE price SET during = '[10,15)' WHERE cents = 2
step b_elsewhere: DELETE FROM price WHERE cents = 3
step b_reprice: UPDATE price SET cents = 5 WHERE cents = 2
step b_price: INSERT INTO price VALUES ('[1,2)', '[39,50)', 6)
step b_commit: COMMIT
step b_rollback: ROLLBACK

permutation: a_offer b_delete a_commit b_commit
permutation: a_offer b_delete a_rollback b_commit
permutation: a_offer b_shrink a_commit b_commit
permutation: a_offer b_trim a_commit b_commit
permutation: a_offer b_elsewhere b_reprice b_commit a_commit
permutation: b_delete a_offer b_commit a_commit
permutation: b_delete a_offer b_rollback a_commit
permutation: b_shrink a_offer b_commit a_commit
permutation: b_trim a_offer b_commit a_commit
permutation: a_offer a_commit b_shrink b_commit
permutation: a_price b_price a_commit b_commit
permutation: a_price b_price a_rollback b_commit
