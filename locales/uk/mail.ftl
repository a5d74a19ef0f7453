mail-subject = { $name }: ваш профіль VPN
mail-title = Ваш профіль VPN
mail-greeting = Вітаємо, { $person }!
mail-intro = { $name } надає профіль VPN для облікового запису { $user }.
mail-how = Відкрийте посилання на пристрої, який використовуватиме VPN. На сторінці описано наступні кроки.
mail-button = Налаштувати VPN
mail-address = Якщо кнопка не працює, скопіюйте цю адресу у браузер:
mail-fact = { $label }: { $value }
