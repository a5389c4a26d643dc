-- The table that the dashboard shows, and a role for it. The role can sign in once it has a password.
CREATE TABLE coffee_order (
    id      bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    city    text NOT NULL,
    product text NOT NULL,
    price   numeric(6, 2) NOT NULL
) WITH (history = '1 day');

CREATE ROLE dashboard LOGIN;
GRANT SELECT, INSERT ON coffee_order TO dashboard;
