"""Which of the optional tests of SQLAlchemy's dialect suite apply to PostgreSQL."""
import sqlalchemy
from sqlalchemy.testing import exclusions
from sqlalchemy.testing.requirements import SuiteRequirements

APPLY = """
table_ddl_if_exists index_ddl_if_exists table_value_constructor deferrable_fks boolean_col_expressions nullsordering
standalone_binds intersect except_ window_functions ctes ctes_with_update_delete ctes_on_dml tuple_in views
cross_schema_fk_reflection foreign_key_constraint_name_reflection comment_reflection reflects_pk_names
foreign_key_constraint_option_reflection_ondelete foreign_key_constraint_option_reflection_onupdate
has_temp_table index_reflects_included_columns check_constraint_reflection unicode_ddl datetime_timezone
time_timezone timestamp_microseconds datetime_historic date_historic json_type infinity_floats savepoints
precision_numerics_many_significant_digits update_from delete_from computed_columns computed_columns_stored
computed_columns_default_persisted computed_columns_reflect_persisted supports_distinct_on identity_columns
identity_columns_standard regexp_match regexp_replace fetch_first fetch_ties fetch_no_order_by fetch_offset_with_options
fetch_expression duplicate_key_raises_integrity_error reflect_tables_no_columns
"""
DO_NOT_APPLY = "dbapi_lastrowid order_by_collation"

Requirements = type("Requirements", (SuiteRequirements,), {
    **{name: property(lambda _: exclusions.open()) for name in APPLY.split()},
    **{name: property(lambda _: exclusions.closed()) for name in DO_NOT_APPLY.split()}})

APPLY_TO_VERSION_2 = """
uuid_data_type unique_constraints_reflect_as_index ctes_with_values temp_table_comment_reflection
comment_reflection_full_unicode constraint_comment_reflection schema_create_delete temp_table_names temporary_views
fk_constraint_option_reflection_ondelete_restrict fk_constraint_option_reflection_ondelete_noaction
fk_constraint_option_reflection_onupdate_restrict indexes_check_column_order indexes_with_expressions
reflect_indexes_with_expressions inline_check_constraint_reflection datetime_interval datetime_literals autocommit
skip_autocommit_rollback isolation_level array_type precision_numerics_enotation_small server_defaults
expression_server_defaults precision_numerics_retains_significant_digits float_or_double_precision_behaves_generically
mod_operator_as_percent_sign percent_schema_names materialized_views supports_bitwise_or supports_bitwise_and
supports_bitwise_not supports_bitwise_xor supports_bitwise_shift implicit_default_schema default_schema_name_switch
"""
RequirementsOfVersion2 = type("RequirementsOfVersion2", (Requirements,), {
    name: property(lambda _: exclusions.open()) for name in APPLY_TO_VERSION_2.split()})
if sqlalchemy.__version__.startswith("2.1"):
    RequirementsOfVersion2.reflect_table_options = property(lambda _: exclusions.open())
    # These tests ask for virtual columns, and on PostgreSQL 15 the warning about that fails them.
    RequirementsOfVersion2.computed_columns = property(lambda _: exclusions.closed())
