// Arrow's C++ client of Flight SQL against a new server, over TLS: arrow_flight_sql PORT CERTIFICATE
#include <fstream>
#include <iostream>
#include <sstream>

#include <arrow/api.h>
#include <arrow/flight/client.h>
#include <arrow/flight/sql/client.h>
#include <arrow/flight/sql/server.h>
#include <arrow/io/memory.h>
#include <arrow/ipc/api.h>

namespace flight = arrow::flight;
using flight::sql::SqlSchema;
using Info = arrow::Result<std::unique_ptr<flight::FlightInfo>>;

static std::unique_ptr<flight::sql::FlightSqlClient> client;
static flight::FlightCallOptions call;
static int checks, failures;

static void expect(const std::string &got, const std::string &expected, int line = __builtin_LINE())
{
    checks++;
    if (got != expected) {
        failures++;
        std::cout << "line " << line << ": got \"" << got << "\", expected \"" << expected << "\"\n";
    }
}

static std::shared_ptr<arrow::Table> fetch(const Info &info)
{
    arrow::ipc::DictionaryMemo memo;
    const flight::FlightInfo &found = *info.ValueOrDie();
    auto table = client->DoGet(call, found.endpoints().at(0).ticket).ValueOrDie()->ToTable().ValueOrDie();
    expect(table->ValidateFull().ToString(), "OK");
    expect(table->schema()->ToString(), found.GetSchema(&memo).ValueOrDie()->ToString());
    return table;
}

// Values with a blank after each, and rows with a "|". With `prescribed`, the schema must be that one.
static std::string rows(const Info &info, const std::shared_ptr<arrow::Schema> &prescribed = nullptr)
{
    const auto table = fetch(info);
    std::string text;
    if (prescribed != nullptr) {
        expect(table->schema()->ToString(), prescribed->ToString());
    }
    for (int64_t row = 0; row < table->num_rows(); row++) {
        for (const auto &column : table->columns()) {
            auto value = column->GetScalar(row).ValueOrDie();
            if (value->type->id() == arrow::Type::DENSE_UNION) {
                value = std::static_pointer_cast<arrow::UnionScalar>(value)->child_value();
            }
            text += value->ToString() + " ";
        }
        text += "|";
    }
    return text;
}

static std::string update(const std::string &sql, const flight::sql::Transaction &t = flight::sql::no_transaction())
{
    return std::to_string(client->ExecuteUpdate(call, sql, t).ValueOrDie());
}

static std::shared_ptr<arrow::RecordBatch> batch_of(const std::string &sql)
{
    return fetch(client->Execute(call, sql))->CombineChunksToBatch().ValueOrDie();
}

static void statements()
{
    expect(update("CREATE TABLE parent (a int, b text, PRIMARY KEY (b, a)); CREATE VIEW v AS SELECT 1 AS one;"
                  "CREATE TABLE child (x int, y text, CONSTRAINT link FOREIGN KEY (y, x) REFERENCES parent"
                  " ON DELETE CASCADE ON UPDATE SET NULL)"),
           "0");
    expect(update("INSERT INTO parent VALUES (1, 'one'), (2, 'two')"), "2");
    expect(rows(client->Execute(call, "SELECT * FROM parent ORDER BY a")), "1 one |2 two |");
    const arrow::Status error = client->Execute(call, "SELECT * FROM missing").status();
    expect(error.message().find("relation \"missing\" does not exist") != std::string::npos ? "" : error.ToString(),
           "");
}

static void prepared_statements()
{
    auto insert = client->Prepare(call, "INSERT INTO parent VALUES ($1, $2)").ValueOrDie();
    expect(insert->parameter_schema()->ToString(), "$1: int32\n$2: string");
    expect(insert->SetParameters(batch_of("SELECT g::int8, 'n' || g FROM generate_series(3, 1002) g")).ToString(),
           "OK");
    expect(std::to_string(insert->ExecuteUpdate(call).ValueOrDie()), "1000");
    expect(insert->Close(call).ToString(), "OK");

    auto query = client->Prepare(call, "SELECT b FROM parent WHERE a = $1").ValueOrDie();
    expect(query->dataset_schema()->ToString(), "b: string");
    expect(query->SetParameters(batch_of("VALUES (2), (77)")).ToString(), "OK");
    expect(rows(query->Execute(call)), "two |n77 |");
    expect(query->Close(call).ToString(), "OK");

    auto plain = client->Prepare(call, "DELETE FROM parent WHERE a > 2").ValueOrDie();
    expect(std::to_string(plain->ExecuteUpdate(call).ValueOrDie()), "1000");
    expect(plain->Close(call).ToString(), "OK");
}

static void transactions()
{
    const char *count = "SELECT count(*) FROM child";
    for (const bool commits : {false, true}) {
        const auto t = client->BeginTransaction(call).ValueOrDie();
        expect(update("INSERT INTO child VALUES (1, 'one')", t), "1");
        expect(rows(client->Execute(call, count, t)) + rows(client->Execute(call, count)), "1 |0 |");
        expect((commits ? client->Commit(call, t) : client->Rollback(call, t)).ToString(), "OK");
        expect(rows(client->Execute(call, count)), commits ? "1 |" : "0 |");
    }
}

static void catalog()
{
    const std::string pub = "public", other = "other", pattern = "%d";
    const std::vector<std::string> views = {"VIEW"};
    const flight::sql::TableRef parent{std::nullopt, pub, "parent"}, child{"postgres", std::nullopt, "child"};
    const std::string link = "postgres public parent b postgres public child y 1 link parent_pkey 2 0 |"
                             "postgres public parent a postgres public child x 2 link parent_pkey 2 0 |";
    expect(rows(client->GetCatalogs(call), SqlSchema::GetCatalogsSchema()), "postgres |");
    expect(rows(client->GetDbSchemas(call, nullptr, nullptr), SqlSchema::GetDbSchemasSchema()),
           "postgres information_schema |postgres pg_catalog |postgres public |");
    expect(rows(client->GetDbSchemas(call, &other, nullptr)), "");
    expect(rows(client->GetTables(call, nullptr, &pub, nullptr, false, nullptr), SqlSchema::GetTablesSchema()),
           "postgres public child TABLE |postgres public parent TABLE |postgres public v VIEW |");
    expect(rows(client->GetTables(call, nullptr, nullptr, nullptr, false, &views)), "postgres public v VIEW |");
    expect(rows(client->GetTables(call, nullptr, &pub, &pattern, false, nullptr)), "postgres public child TABLE |");
    expect(rows(client->GetTableTypes(call), SqlSchema::GetTableTypesSchema()),
           "MATERIALIZED VIEW |SYSTEM TABLE |SYSTEM VIEW |TABLE |VIEW |");
    expect(rows(client->GetPrimaryKeys(call, parent), SqlSchema::GetPrimaryKeysSchema()),
           "postgres public parent b 1 parent_pkey |postgres public parent a 2 parent_pkey |");
    expect(rows(client->GetImportedKeys(call, child), SqlSchema::GetImportedKeysSchema()), link);
    expect(rows(client->GetExportedKeys(call, parent), SqlSchema::GetExportedKeysSchema()), link);
    expect(rows(client->GetCrossReference(call, parent, child), SqlSchema::GetCrossReferenceSchema()), link);
    expect(rows(client->GetImportedKeys(call, parent)) + rows(client->GetCrossReference(call, child, parent)), "");
    expect(rows(client->GetXdbcTypeInfo(call, 4), SqlSchema::GetXdbcTypeInfoSchema()),
           "integer 4 10 null null null 1 false 2 false false false integer 0 0 4 null 10 null |");
    expect(std::to_string(fetch(client->GetXdbcTypeInfo(call))->num_rows()), "16");
    expect(rows(client->GetSqlInfo(call, {0, 3, 4, 8, 504, 559, 9999}), SqlSchema::GetSqlInfoSchema()),
           "0 RustDB |3 false |4 true |8 1 |504 \" |559 63 |");
    expect(fetch(client->GetSqlInfo(call, {}))->num_rows() > 30 ? "many" : "few", "many");

    const auto tables = fetch(client->GetTables(call, nullptr, &pub, nullptr, true, nullptr));
    expect(tables->schema()->ToString(), SqlSchema::GetTablesSchemaWithIncludedSchema()->ToString());
    arrow::io::BufferReader bytes(
        std::static_pointer_cast<arrow::BinaryScalar>(tables->column(4)->GetScalar(1).ValueOrDie())->value);
    arrow::ipc::DictionaryMemo memo;
    const auto schema = arrow::ipc::ReadSchema(&bytes, &memo).ValueOrDie();
    expect(schema->ToString(), "a: int32 not null\nb: string not null");
    expect(schema->field(0)->metadata()->Get("ARROW:FLIGHT:SQL:TYPE_NAME").ValueOrDie(), "integer");
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        return 2;
    }
    flight::FlightClientOptions options;
    options.tls_root_certs = (std::stringstream() << std::ifstream(argv[2]).rdbuf()).str();
    options.generic_options.emplace_back("grpc.enable_http_proxy", 0);
    const auto location = flight::Location::ForGrpcTls("127.0.0.1", std::stoi(argv[1])).ValueOrDie();
    std::shared_ptr<flight::FlightClient> connection = flight::FlightClient::Connect(location, options).ValueOrDie();
    call.timeout = flight::TimeoutDuration(120);
    call.headers.push_back(connection->AuthenticateBasicToken({}, "postgres", "").ValueOrDie());
    expect(std::to_string(connection->ListActions(call).ValueOrDie().size()), "5");
    client = std::make_unique<flight::sql::FlightSqlClient>(connection);
    statements();
    prepared_statements();
    transactions();
    catalog();
    expect(flight::ToString(client->CloseSession(call, {}).ValueOrDie().status), "Closed");
    client.reset();
    std::cout << "libarrow-flight-sql " << ARROW_VERSION_STRING << ": " << failures << " of " << checks
              << " checks failed\n";
    return failures > 0;
}
