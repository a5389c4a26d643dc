-- A shop as an ORM creates it: serial keys, optional columns, and subclasses in one table.
create table customer (
    id bigserial primary key, email varchar(255) not null unique, name text not null, state text not null,
    company text, title text, phone text, mobile text, fax text, street text, district text, city text,
    postal_code varchar(10), country char(2), tax_id text, website_url text, avatar_url text, language varchar(5),
    born date, referrer_id bigint, reset_token text, notes text, confirmed_at timestamptz, locked_at timestamptz,
    created_at timestamptz not null);
create index on customer (referrer_id);

create table product (
    id bigserial primary key, type text not null, name text not null, price numeric(12, 2) not null,
    is_listed boolean not null, description text, attributes jsonb, tags text[],
    author text, publisher text, isbn varchar(17), pages int,
    colour text, fabric text, fit text, size varchar(4),
    voltage int, watts float8, warranty interval, manual_url text,
    origin text, ingredients text, best_before date, calories int,
    venue text, seat text, starts_at timestamptz, ends_at timestamptz,
    download_url text, license_key text, file_bytes bigint, created_at timestamptz not null);
create index on product (type);
create index on product using gin (tags);

create type purchase_status as enum ('delivered', 'shipped', 'paid', 'new', 'returned');
create table purchase (
    id bigserial primary key, customer_id bigint not null references customer, status purchase_status not null,
    total numeric(12, 2) not null, coupon text, comment text, address jsonb not null, paid_at timestamptz,
    shipped_at timestamptz, created_at timestamptz not null);
create index on purchase (customer_id, created_at);
create index on purchase (status);

create table purchase_line (
    purchase_id bigint references purchase, product_id bigint references product, quantity int not null,
    discount numeric(4, 2), primary key (purchase_id, product_id));
