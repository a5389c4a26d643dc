# Which of the eight table lock modes conflict. Each attempt is a transaction of its own.
setup: CREATE TABLE t (k int)

session holder
setup: BEGIN
step hold_as: LOCK t IN ACCESS SHARE MODE
step hold_rs: LOCK t IN ROW SHARE MODE
step hold_rx: LOCK t IN ROW EXCLUSIVE MODE
step hold_sux: LOCK t IN SHARE UPDATE EXCLUSIVE MODE
step hold_s: LOCK t IN SHARE MODE
step hold_srx: LOCK t IN SHARE ROW EXCLUSIVE MODE
step hold_x: LOCK t IN EXCLUSIVE MODE
step hold_ax: LOCK t IN ACCESS EXCLUSIVE MODE

session other
step try_as: LOCK t IN ACCESS SHARE MODE NOWAIT; SELECT 'granted'
step try_rs: LOCK t IN ROW SHARE MODE NOWAIT; SELECT 'granted'
step try_rx: LOCK t IN ROW EXCLUSIVE MODE NOWAIT; SELECT 'granted'
step try_sux: LOCK t IN SHARE UPDATE EXCLUSIVE MODE NOWAIT; SELECT 'granted'
step try_s: LOCK t IN SHARE MODE NOWAIT; SELECT 'granted'
step try_srx: LOCK t IN SHARE ROW EXCLUSIVE MODE NOWAIT; SELECT 'granted'
step try_x: LOCK t IN EXCLUSIVE MODE NOWAIT; SELECT 'granted'
step try_ax: LOCK t IN ACCESS EXCLUSIVE MODE NOWAIT; SELECT 'granted'

permutation: hold_as try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_rs try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_rx try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_sux try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_s try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_srx try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_x try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
permutation: hold_ax try_as try_rs try_rx try_sux try_s try_srx try_x try_ax
