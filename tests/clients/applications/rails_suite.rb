# Runs the tests of Active Record's PostgreSQL adapter against the server in PGHOST and PGPORT.
#   ruby rails_suite.rb ACTIVERECORD_FOLDER [MINITEST_OPTION ...]
require "pg"
require "tempfile"
require "yaml"

tests = File.expand_path("test", ARGV.shift)
server = { "host" => ENV.fetch("PGHOST"), "port" => ENV.fetch("PGPORT"), "username" => ENV.fetch("PGUSER"),
           "min_messages" => "warning" }
admin = PG.connect(host: server["host"], port: server["port"], user: server["username"], dbname: "postgres")
%w[activerecord_unittest activerecord_unittest2].each { |name| admin.exec("CREATE DATABASE #{name}") }
admin.close

connections = { "arunit" => server, "arunit2" => server.dup,
                "arunit_without_prepared_statements" => server.merge("prepared_statements" => false) }
CONFIGURATION = Tempfile.new(%w[config .yml])
CONFIGURATION.write(YAML.dump("connections" => { "postgresql" => connections }))
CONFIGURATION.flush
ENV.update("ARCONFIG" => CONFIGURATION.path, "ARCONN" => "postgresql")
ENV["MT_NO_PLUGINS"] = "1" # where railties is installed, its plug-in would report failures in another form

# These two connect to another place than the server.
ARGV.push("--exclude", "/#test_(re)?connection_error$/", "--seed", "1")
$LOAD_PATH.unshift(tests)
require "cases/helper"
Dir[File.join(tests, "cases/adapters/postgresql/*_test.rb")].sort.each { |file| require file }
