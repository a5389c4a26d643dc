create table days (day_id int primary key, date date not null, year int not null, quarter int not null, month int not null,
  month_number int not null, week int not null, weekday int not null);
create table items (item_id int primary key, code char(16) not null, category varchar(50) not null, class varchar(50) not null,
  brand varchar(50) not null, maker int not null, list_price numeric(7, 2) not null);
create table stores (store_id int primary key, name varchar(50) not null, state varchar(3) not null);
create table customers (customer_id int primary key, name varchar(50) not null, gender char(1) not null, marital char(1) not null,
  education varchar(20) not null, city varchar(60) not null, state varchar(3) not null);
create table store_sales (ticket int not null, item_id int not null, sold_on int, customer_id int, store_id int, quantity int,
  price numeric(7, 2), discount numeric(7, 2), profit numeric(7, 2));
create table returns (ticket int not null, item_id int not null, returned_on int, customer_id int, store_id int, amount numeric(7, 2));
create table web_sales (order_id int not null, item_id int not null, sold_on int, shipped_on int, customer_id int, warehouse int,
  quantity int, price numeric(7, 2), discount numeric(7, 2), shipping numeric(7, 2), profit numeric(7, 2));
create table inventory (counted_on int not null, item_id int not null, warehouse int not null, on_hand int);
