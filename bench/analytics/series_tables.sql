create table readings (sensor int not null, taken timestamp not null, level double precision, load int not null, price numeric(9, 2) not null);
