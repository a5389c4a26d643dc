# Active Record against the database in the PG* variables: a migration, fixtures, queries and the schema dump.
require "active_record"
require "active_record/fixtures"
require "stringio"
require "tmpdir"

def expect(wanted, found)
  raise "expected #{wanted.inspect}, found #{found.inspect}" unless wanted == found
end

ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV.fetch("PGDATABASE"))
ActiveRecord::Migration.verbose = false
ActiveRecord::Schema.define(version: 1) do
  %w[pgcrypto citext hstore pg_trgm].each { |name| enable_extension name }
  create_table :authors, id: :uuid do |t|
    t.citext :email, null: false, index: { unique: true }
    t.hstore :settings
    t.timestamps
  end
  create_table :articles do |t|
    t.references :author, type: :uuid, null: false, foreign_key: true
    t.string :title, index: { using: :gin, opclass: :gin_trgm_ops }
    t.string :tags, array: true, default: [], index: { using: :gin }
    t.jsonb :details, default: {}
    t.daterange :shown
    t.money :price
  end
end

class Author < ActiveRecord::Base
  has_many :articles
end

class Article < ActiveRecord::Base
  belongs_to :author
end

# The articles come first, which works only while the triggers of the foreign key are disabled.
Dir.mktmpdir do |folder|
  File.write("#{folder}/articles.yml", "cats:\n  author: ann\n  title: Concatenation\n  tags: [pets]\n  details: {stars: 5}\n")
  File.write("#{folder}/authors.yml", "ann:\n  email: Ann@example.com\n  settings: {theme: dark}\n")
  ActiveRecord::FixtureSet.create_fixtures(folder, %w[articles authors])
end

ann = Author.find_by!(email: "ann@EXAMPLE.com")
expect({ "theme" => "dark" }, ann.settings)
shown = Date.new(2030, 1, 1)...Date.new(2030, 2, 1)
Article.transaction { ann.articles.create!(title: "Dogs", shown: shown, price: 12.5).lock! }
expect [shown, 12.5], Article.where(title: "Dogs").pick(:shown, :price)
expect ["Concatenation"], Article.joins(:author).where("title ILIKE '%cat%' AND tags @> '{pets}' AND details @> '{\"stars\": 5}'").pluck(:title)
Author.upsert_all([{ email: "ANN@example.com", created_at: Time.now, updated_at: Time.now }], unique_by: :email)
expect 1, Author.count

schema = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, StringIO.new).string
['enable_extension "pg_trgm"', "opclass: :gin_trgm_ops, using: :gin", 'add_foreign_key "articles", "authors"', "gen_random_uuid()"].each do |part|
  expect part, schema[part]
end
